// SPDX-License-Identifier: Apache-2.0
//
//	exec DIRECTORY [NAME=VALUE...] -- COMMAND [ARGUMENT...]
//
// Runs a command for the rig. Its output goes to the files "stdout" and "stderr" in the shared
// directory. The command runs in a new session, so that the rig can kill it with its children while
// this program survives to report the exit status. The file "pid" is written once the session
// exists, and the file "status" when the command has exited.
//
// This is a single static program, because starting a program is expensive in an emulated guest.

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

// The same exit statuses as in a shell.
enum { CANNOT_RUN = 126, NOT_FOUND = 127, BY_SIGNAL = 128 };

static void fail(const char *what)
{
	fprintf(stderr, "exec: %s: %s\n", what, strerror(errno));
	exit(CANNOT_RUN);
}

static int directory;

// Uses a single write, so that a reader never sees a partial number.
static void tell(const char *file, int number)
{
	int fd = openat(directory, file, O_WRONLY | O_CREAT, 0644);

	if (fd < 0 || dprintf(fd, "%d\n", number) < 0)
		fail(file);
	close(fd);
}

static void lead_to(int wanted, const char *file, int flags)
{
	int fd = openat(directory, file, flags);

	if (fd < 0 || dup2(fd, wanted) < 0)
		fail(file);
	close(fd);
}

static void run(char **command)
{
	setsid();
	tell("pid", getpid());
	lead_to(STDIN_FILENO, "stdin", O_RDONLY);
	lead_to(STDOUT_FILENO, "stdout", O_WRONLY | O_APPEND);
	lead_to(STDERR_FILENO, "stderr", O_WRONLY | O_APPEND);
	execvp(command[0], command);
	fprintf(stderr, "exec: %s: %s\n", command[0], strerror(errno));
	exit(errno == ENOENT ? NOT_FOUND : CANNOT_RUN);
}

int main(int argc, char **argv)
{
	int status;
	pid_t child;

	if (argc < 4) {
		fputs("usage: exec DIRECTORY [NAME=VALUE...] -- COMMAND [ARGUMENT...]\n", stderr);
		return 2;
	}
	directory = open(argv[1], O_DIRECTORY | O_CLOEXEC);
	if (directory < 0)
		fail(argv[1]);
	for (argv += 2; *argv && strcmp(*argv, "--"); argv++)
		putenv(*argv);
	if (!*argv || !argv[1]) {
		errno = EINVAL;
		fail("no command");
	}
	setsid();
	child = fork();
	if (child < 0)
		fail("fork");
	if (!child)
		run(argv + 1);
	while (waitpid(child, &status, 0) < 0)
		if (errno != EINTR)
			fail("waitpid");
	tell("status", WIFSIGNALED(status) ? BY_SIGNAL + WTERMSIG(status) : WEXITSTATUS(status));
	return 0;
}
