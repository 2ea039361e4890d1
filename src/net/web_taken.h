/* web_taken.h - what the kernel knows of what came over a socket. */
#ifndef DKV_NET_WEB_TAKEN_H
#define DKV_NET_WEB_TAKEN_H

#include <stdint.h>

/* So many bytes since it was connected, whoever read them. 0: the kernel does not tell. */
uint64_t web_taken(int fd);

/* The last of them came so long ago, read or not. 0: the kernel does not tell. */
uint64_t web_quiet_ms(int fd);

#endif
