# SPDX-License-Identifier: Apache-2.0
"""The Cinder volume driver of dnvme: dnvme_cinder.driver.DnvmeDriver."""
