# SPDX-License-Identifier: GPL-2.0-only
#
# Generates compat-features.h for a module. Its Kbuild sets these variables and includes this file:
#
#   compat-dir      this directory
#   compat-probes   the sections of probes.c that the module needs
#   compat-objects  the objects of the module
#
# The header defines COMPAT_HAVE_<PROBE> as 1 if that section compiles, and otherwise as 0. The
# compiler's messages are in compat-features.log.

quiet_cmd_compat_probe = PROBE   $@
      cmd_compat_probe = for probe in $(compat-probes); do \
	echo "$$probe:" >&2; \
	$(CC) $(c_flags) -Wno-error -Wno-unused -DPROBE_$$probe -fsyntax-only $< && \
		have=1 || have=0; \
	echo "$(pound)define COMPAT_HAVE_$$probe $$have"; \
	done >$@ 2>$(@:.h=.log)

$(obj)/compat-features.h: $(compat-dir)/probes.c FORCE
	$(call if_changed,compat_probe)

$(addprefix $(obj)/,$(compat-objects)): $(obj)/compat-features.h

targets += compat-features.h
clean-files += compat-features.log
ccflags-y += -I$(obj)
