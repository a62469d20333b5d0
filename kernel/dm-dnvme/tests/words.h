/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Helpers that build and split argument lines for the parsers.
 */
#ifndef DNVME_TESTS_WORDS_H
#define DNVME_TESTS_WORDS_H

#include <kunit/test.h>

/* Long enough for a table line with all legs and all options. */
#define LINE_MAX_LEN 4096

/* Split @line at spaces. The result is freed when the test ends. */
char **split_words(struct kunit *test, const char *line, unsigned int *nr);

/* Append to a buffer of LINE_MAX_LEN bytes. */
__printf(2, 3) void line_add(char *line, const char *format, ...);

#endif /* DNVME_TESTS_WORDS_H */
