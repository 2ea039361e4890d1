/* caught.h - what a test's process writes to its standard error, to be looked at. */
#ifndef DKV_TEST_LIB_CAUGHT_H
#define DKV_TEST_LIB_CAUGHT_H

/* From now on it goes to an empty file. A test without a process of its own has to end that. */
void caught_begin(void);
void caught_end(void);

/* All that is in the file, under 1 MiB. The caller may change it; it stays until it is asked for again. */
char *caught_text(void);

#endif
