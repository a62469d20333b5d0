/* SPDX-License-Identifier: GPL-2.0-only WITH Linux-syscall-note */
/*
 * The device-mapper target "dnvme-member": its table line, its status line, the
 * address space that it offers, and its format on the disk.
 *
 * See Documentation/reference/dm-dnvme-member.rst for the interface, and
 * Documentation/internals/member-format.md for the format.
 */
#ifndef _UAPI_LINUX_DM_DNVME_MEMBER_H
#define _UAPI_LINUX_DM_DNVME_MEMBER_H

#include <linux/types.h>

/*
 * Table line:
 *
 * <start> <len> dnvme-member <dev> <offset> <uuid>
 *	[sparse <space> <limit> <growths>] [format]
 *
 * Status line (INFO). Future versions may append fields to it.
 *
 * <state> <dirty regions> <unchecked extents> <table reads> <table writes>
 *	<failed block reads> <repaired blocks> <damaged metadata sectors>
 *	<used slots> <needed slots>
 */
#define DNVME_MEMBER_TARGET		"dnvme-member"
#define DNVME_MEMBER_OPT_FORMAT		"format"
#define DNVME_MEMBER_OPT_SPARSE		"sparse"

#define DNVME_MEMBER_LOADING		'-'
#define DNVME_MEMBER_LOADED		'L'
#define DNVME_MEMBER_FAILED		'F'

/* ---- Units, in bytes ----------------------------------------------------- */

#define DNVME_MEMBER_BLOCK		4096		/* has one checksum */
#define DNVME_MEMBER_PIECE		(1 << 16)	/* the least that is allocated */
#define DNVME_MEMBER_EXTENT		(1 << 20)	/* has one entry in the map */
#define DNVME_MEMBER_EXTENT_PIECES	(DNVME_MEMBER_EXTENT / DNVME_MEMBER_PIECE)
#define DNVME_MEMBER_EXTENT_BLOCKS	(DNVME_MEMBER_EXTENT / DNVME_MEMBER_BLOCK)
#define DNVME_MEMBER_EXTENTS_MAX	(1U << 31)
#define DNVME_MEMBER_SPARSE_EXTENTS_MAX	(1U << 27)

/* ---- The address space ----------------------------------------------------
 *
 * The data starts at byte 0. From DNVME_MEMBER_WINDOWS_START on, each extent has
 * DNVME_MEMBER_WINDOWS windows of the size of an extent. No address depends on
 * the size of the member. I/O to a window must consist of whole blocks.
 */
#define DNVME_MEMBER_WINDOWS_START	(1ULL << 52)
#define DNVME_MEMBER_WINDOWS		8

enum dnvme_member_window {
	DNVME_WINDOW_SUMMARY,		/* read one block: struct dnvme_member_summary */
	DNVME_WINDOW_INSPECT,		/* read one block: struct dnvme_member_report */
	DNVME_WINDOW_RAW,		/* read without verification */
	/* A write to the next three changes only the blocks that fail verification. */
	DNVME_WINDOW_REPAIR,		/* store it, unless it contradicts a known checksum */
	DNVME_WINDOW_REPLACE,		/* store it */
	DNVME_WINDOW_SUBSTITUTE,	/* give it to the next reader, and store nothing */
	DNVME_WINDOW_ALLOCATION,	/* read one block: struct dnvme_member_allocation */
};

enum dnvme_member_verdict {
	DNVME_BLOCK_UNWRITTEN,		/* reads as zeroes */
	DNVME_BLOCK_GOOD,
	DNVME_BLOCK_BAD,		/* unreadable, or does not match its checksum */
	DNVME_BLOCK_SUSPECT,		/* does not match, but the checksum may be outdated */
	DNVME_BLOCK_LOST,		/* there is no usable checksum */
};

#define DNVME_MEMBER_REPLY_MAGIC	0x796c7072U
#define DNVME_MEMBER_NO_EXTENT		0xffffffffU

/**
 * struct dnvme_member_summary - the state of a member
 * @magic: DNVME_MEMBER_REPLY_MAGIC
 * @unchecked: the number of unchecked extents
 * @next_unchecked: the first of them at or after the extent of the window, or
 *	DNVME_MEMBER_NO_EXTENT
 * @limit: the data that the member can store, in extents
 */
struct dnvme_member_summary {
	__le32 magic;
	__le32 unchecked;
	__le32 next_unchecked;
	__le32 limit;
};

#define DNVME_MEMBER_ALLOCATION_EXTENTS	1024

/**
 * struct dnvme_member_allocation - the parts of a member that may hold data
 * @magic: DNVME_MEMBER_REPLY_MAGIC
 * @pieces: for the extent of the window and each following one, a bit for each
 *	piece. A piece without its bit reads as zeroes.
 */
struct dnvme_member_allocation {
	__le32 magic;
	__le16 pieces[DNVME_MEMBER_ALLOCATION_EXTENTS];
};

/**
 * struct dnvme_member_report - the result of verifying one extent
 * @magic: DNVME_MEMBER_REPLY_MAGIC
 * @crc: for each block that is unwritten, good or bad, the CRC32C that its data
 *	must have. The initial value is ~0, and the result is not inverted.
 * @verdict: an enum dnvme_member_verdict for each block
 * @cell: for each piece, the number of the cell that holds it plus 1, or 0. Slot s
 *	has the cells from 16 * s on, whether or not it is packed.
 */
struct dnvme_member_report {
	__le32 magic;
	__le32 crc[DNVME_MEMBER_EXTENT_BLOCKS];
	__u8 verdict[DNVME_MEMBER_EXTENT_BLOCKS];
	__le32 cell[DNVME_MEMBER_EXTENT_PIECES];
};

/* ---- The format -----------------------------------------------------------
 *
 * The device is a sequence of groups. A group has one extent of metadata,
 * followed by up to DNVME_MEMBER_GROUP_EXTENTS slots. A slot holds one extent of
 * data. A packed slot consists of cells instead, each of which holds one piece.
 */
#define DNVME_MEMBER_VERSION		2
#define DNVME_MEMBER_MAGIC		0x52424d454d564e44ULL	/* "DNVMEMBR" */

#define DNVME_MEMBER_REGION_EXTENTS	64
#define DNVME_MEMBER_REGION_TABLES	32
#define DNVME_MEMBER_GROUP_REGIONS	7
#define DNVME_MEMBER_GROUP_EXTENTS \
	(DNVME_MEMBER_GROUP_REGIONS * DNVME_MEMBER_REGION_EXTENTS)

/* Positions in the metadata extent of a group, in blocks. */
#define DNVME_MEMBER_FIRST_MAP		0
#define DNVME_MEMBER_FIRST_CELLS	1
#define DNVME_MEMBER_FIRST_TABLE	16
#define DNVME_MEMBER_SECOND_CELLS	240
#define DNVME_MEMBER_SECOND_MAP		255

/* The end of each metadata sector. */
struct dnvme_member_seal {
	__le64 generation;
	__le32 reserved;
	__le32 crc;
};

#define DNVME_MEMBER_FEATURE_SPARSE	1U	/* a slot can hold any extent */
#define DNVME_MEMBER_FEATURE_LOST_MAPS	2U	/* data without a slot may have had one */

struct dnvme_member_header {
	__le64 magic;
	__le32 version;
	__le32 features;	/* a reader must refuse bits that it does not know */
	__u8 uuid[16];
	__le32 groups;		/* that have been formatted; valid in the first group */
	__le32 span;		/* if sparse, all later slots are free; valid there, too */
	__le64 growths;		/* the highest that a table had; valid there, too */
	__u8 reserved[448];
	struct dnvme_member_seal seal;
};

#define DNVME_MEMBER_REGION_DIRTY	1U
#define DNVME_MEMBER_REGION_HAS_TABLES	2U	/* also implied by a slot that is in use */
#define DNVME_MEMBER_REGION_LOST_MAPS	4U	/* repeats the feature, for a torn write */

#define DNVME_MEMBER_PACKED		0xffffffffU

struct dnvme_member_region {
	__le32 extent[DNVME_MEMBER_REGION_EXTENTS];	/* 0, extent + 1, or _PACKED */
	__le64 unchecked;				/* a bit for each slot */
	__le32 flags;
	__le32 sequence[DNVME_MEMBER_REGION_TABLES];	/* the least valid one; 0: any */
	__u8 reserved[84];
	__le64 tables_since;				/* the least valid generation of a table */
	__le64 full;					/* slots without an unwritten piece */
	struct dnvme_member_seal seal;
};

/* One block. Each group has two copies. */
struct dnvme_member_map {
	struct dnvme_member_header header;
	struct dnvme_member_region region[DNVME_MEMBER_GROUP_REGIONS];
};

#define DNVME_MEMBER_SECTOR_CELLS	64
#define DNVME_MEMBER_CELL_MAP_SLOTS	32

struct dnvme_member_cells {
	__le32 piece[DNVME_MEMBER_SECTOR_CELLS];	/* 0: free; else piece + 1 */
	__u8 reserved[240];
	struct dnvme_member_seal seal;
};

/* One block, with two copies. Only the cells of packed slots are valid. */
struct dnvme_member_cell_map {
	struct dnvme_member_cells sector[8];
};

#define DNVME_MEMBER_STATE_UNWRITTEN	0
#define DNVME_MEMBER_STATE_WRITTEN	1
#define DNVME_MEMBER_STATE_LOST		2
#define DNVME_MEMBER_STATE_BAD		3

#define DNVME_MEMBER_SECTOR_BLOCKS	64
#define DNVME_MEMBER_TABLE_SECTORS	8

struct dnvme_member_sums {
	__le32 sum[DNVME_MEMBER_SECTOR_BLOCKS];
	__u8 state[DNVME_MEMBER_SECTOR_BLOCKS];
	__le32 sequence;	/* rises with each write of the table, modulo 2^32 */
	__u8 reserved[172];
	struct dnvme_member_seal seal;
};

/* One block, for two slots. */
struct dnvme_member_table {
	struct dnvme_member_sums sector[DNVME_MEMBER_TABLE_SECTORS];
};

#endif /* _UAPI_LINUX_DM_DNVME_MEMBER_H */
