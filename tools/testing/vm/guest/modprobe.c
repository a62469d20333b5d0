// SPDX-License-Identifier: Apache-2.0
//
//	modprobe -q -- MODULE
//
// The helper that a guest's kernel runs to request a module. The kernel does so for each NVMe
// connection and each new array, and the real modprobe takes about 40 ms in an emulated guest even
// if the module is loaded. This program runs the real one only if the module is not loaded.

#include <stdio.h>
#include <string.h>
#include <unistd.h>

// The aliases by which md requests its RAID levels each time it starts an array.
static const char *const levels[][2] = {
	{ "md-level-1", "raid1" },   { "md-level-4", "raid456" }, { "md-level-5", "raid456" },
	{ "md-level-6", "raid456" }, { "md-level-10", "raid10" },
};

static int is_live(const char *module)
{
	char path[256];
	char state[8] = "";
	FILE *file;

	for (unsigned int i = 0; i < sizeof(levels) / sizeof(*levels); i++)
		if (!strcmp(module, levels[i][0]))
			module = levels[i][1];
	snprintf(path, sizeof(path), "/sys/module/%s/initstate", module);
	for (char *c = path; *c; c++)
		if (*c == '-')
			*c = '_';
	file = fopen(path, "r");
	if (!file)
		return 0;
	if (!fgets(state, sizeof(state), file))
		state[0] = '\0';
	fclose(file);
	return !strcmp(state, "live\n");
}

int main(int argc, char **argv)
{
	if (argc > 1 && is_live(argv[argc - 1]))
		return 0;
	execv("/sbin/modprobe", argv);
	return 1;
}
