/* lowat.h - how much the kernel may hold unsent for a connection (TCP_NOTSENT_LOWAT).
 *
 * Left alone it takes up to megabytes, which a heartbeat cannot overtake: seconds, on a narrow link. No one
 * bound fits all links, for what is in the kernel has to keep a wide one busy until the loop's next turn. So
 * the bound begins small, and is fitted each time that a write had to wait: the kernel asks for more when
 * half has left. Its own estimates of the link are of no use: after the first few packets they may be a
 * thousand times too high. */
#ifndef DKV_NET_LOWAT_H
#define DKV_NET_LOWAT_H

#include <stddef.h>
#include <stdint.h>

#define LOWAT_BYTES_MIN (16u << 10)
#define LOWAT_BYTES_MAX (16u << 20)
#define LOWAT_WAIT_MS   50u /* a write that waits longer for the link has too much before it */

/* The kernel has just taken the rest of a write, so many bytes, which had waited so long; now it holds so
 * many unsent. Returns the next bound: half as much if the link was slow, twice as much if it had run dry. */
uint32_t lowat_next(uint32_t bound, size_t rest, uint64_t waited_ms, size_t held);

#endif
