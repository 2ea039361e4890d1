/* resolver.c - lookups run on other threads; a slow one takes a number and waits for its turn. */
#include "resolver.h"

#include <dlfcn.h>
#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <string.h>

typedef int (*resolve_fn)(const char *, const char *, const struct addrinfo *, struct addrinfo **);

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t told = PTHREAD_COND_INITIALIZER;
static unsigned begun;
static unsigned answered;

void resolver_answer(unsigned n)
{
    pthread_mutex_lock(&lock);
    answered = n;
    pthread_cond_broadcast(&told);
    pthread_mutex_unlock(&lock);
}

void resolver_await(unsigned n)
{
    pthread_mutex_lock(&lock);
    while (begun < n) {
        pthread_cond_wait(&told, &lock);
    }
    pthread_mutex_unlock(&lock);
}

static void resolver_wait(void)
{
    pthread_mutex_lock(&lock);
    unsigned mine = ++begun;
    pthread_cond_broadcast(&told);
    while (answered < mine) {
        pthread_cond_wait(&told, &lock);
    }
    pthread_mutex_unlock(&lock);
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): glibc's names are reserved ones */
int getaddrinfo(const char *node, const char *service, const struct addrinfo *want, struct addrinfo **found)
{
    resolve_fn resolve = (resolve_fn)dlsym(RTLD_NEXT, "getaddrinfo");
    if (node != NULL && strcmp(node, SLOW_NAME) == 0) {
        resolver_wait();
        node = "127.0.0.1";
    }
    if (node != NULL && strcmp(node, NO_NAME) == 0) {
        return EAI_NONAME;
    }
    if (node != NULL && strcmp(node, DOWN_NAME) == 0) {
        errno = ECONNREFUSED;
        return EAI_SYSTEM;
    }
    if (node != NULL && strcmp(node, TWO_NAME) == 0) {
        int rc = resolve("127.0.0.1", service, want, found);
        return rc != 0 ? rc : resolve("127.0.0.2", service, want, &(*found)->ai_next);
    }
    return resolve(node, service, want, found);
}
