/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Keeps the module loaded while dnvme's subsystems exist, also when dnvmed is stopped. A subsystem
 * counts from the first read of its attr_model, which dnvmed does on creating or finding it, until
 * it is removed. Process context; no function sleeps.
 */
#ifndef NVMET_MPATH_EXT_PIN_H
#define NVMET_MPATH_EXT_PIN_H

struct config_item;

/* @item: the configfs item of any nvmet subsystem. Repeated calls have no further effect. */
void nvmet_mp_pin_add(struct config_item *item);
void nvmet_mp_pin_remove(struct config_item *item);

void nvmet_mp_pin_remove_all(void);

#endif /* NVMET_MPATH_EXT_PIN_H */
