/* rng.h - small seeded random numbers (splitmix64; Steele, Lea, Flood 2014). Not for secrets. */
#ifndef DKV_BASE_RNG_H
#define DKV_BASE_RNG_H

#include <stdint.h>

struct rng {
    uint64_t state;
};

static inline uint64_t rng_next(struct rng *r)
{
    uint64_t z = (r->state += 0x9E3779B97F4A7C15ull);
    z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9ull;
    z = (z ^ (z >> 27)) * 0x94D049BB133111EBull;
    return z ^ (z >> 31);
}

/* 0 to n - 1; n 0 gives 0. The bias is below n / 2^64. */
static inline uint64_t rng_below(struct rng *r, uint64_t n)
{
    return n == 0 ? 0 : rng_next(r) % n;
}

/* Half of n to n: for waits, so that those who failed together do not come back together. */
static inline uint64_t rng_spread(struct rng *r, uint64_t n)
{
    return n / 2 + rng_below(r, n / 2 + 1);
}

#endif
