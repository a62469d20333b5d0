/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * hex2bin() and its relatives, which have moved out of <linux/kernel.h>.
 */
#ifndef DNVME_COMPAT_HEX_H
#define DNVME_COMPAT_HEX_H

#include <compat-features.h>

#if COMPAT_HAVE_HEX_H
#include <linux/hex.h>
#else
#include <linux/kernel.h>
#endif

#endif /* DNVME_COMPAT_HEX_H */
