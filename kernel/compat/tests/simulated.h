/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Changes the block layer's declarations to those of Linux SIMULATED, such as 60800 for 6.8.0.
 * Versions up to 6.10 start from the headers of 6.1, and later ones from those of 6.12. The result
 * is only compiled; see tools/testing/steps/kernel-interfaces.
 */

#if SIMULATED < 61100
#define blkdev_get_by_path hidden_blkdev_get_by_path
#define blkdev_put hidden_blkdev_put
#elif SIMULATED < 61246
#define queue_limits_commit_update_frozen hidden_commit_update_frozen
#endif

#include <linux/blk-mq.h>
#include <linux/blkdev.h>

#undef blkdev_get_by_path
#undef blkdev_put
#undef queue_limits_commit_update_frozen
#undef pr_fmt

#if SIMULATED < 61100

#define blk_mode_t fmode_t
#define BLK_OPEN_READ FMODE_READ
#define BLK_OPEN_WRITE FMODE_WRITE
#define bd_holder_lock bd_fsfreeze_mutex

struct blk_holder_ops {
#if SIMULATED < 60600
	void (*mark_dead)(struct block_device *bdev);
#else
	void (*mark_dead)(struct block_device *bdev, bool surprise);
#endif
#if SIMULATED >= 60800
	int (*freeze)(struct block_device *bdev);
#endif
};

#if SIMULATED < 60800
#define blkdev_get_by_path blkdev_get_by_path_4
#define blkdev_put blkdev_put_holder
struct block_device *blkdev_get_by_path(const char *path, blk_mode_t mode, void *holder,
					const struct blk_holder_ops *ops);
void blkdev_put(struct block_device *bdev, void *holder);
#endif

#if SIMULATED >= 60700 && SIMULATED < 60900
struct bdev_handle {
	struct block_device *bdev;
};

struct bdev_handle *bdev_open_by_path(const char *path, blk_mode_t mode, void *holder,
				      const struct blk_holder_ops *ops);
void bdev_release(struct bdev_handle *handle);
#endif

#if SIMULATED >= 60900
struct file *bdev_file_open_by_path(const char *path, blk_mode_t mode, void *holder,
				    const struct blk_holder_ops *ops);
struct block_device *file_bdev(struct file *file);
void bdev_fput(struct file *file);

#undef blk_alloc_disk
#define blk_alloc_disk blk_alloc_disk_2
struct gendisk *blk_alloc_disk(struct queue_limits *limits, int node);
#endif

#endif
