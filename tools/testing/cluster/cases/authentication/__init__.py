# SPDX-License-Identifier: Apache-2.0
"""DH-HMAC-CHAP between nodes and for hosts."""
