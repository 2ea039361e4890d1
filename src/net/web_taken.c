/* web_taken.c - see web_taken.h. The one file that includes <linux/tcp.h>: it knows more than
 * <netinet/tcp.h>, and does not bear it beside itself. */
#include "net/web_taken.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <stddef.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#define INFO_BYTES (offsetof(struct tcp_info, tcpi_bytes_received) + sizeof(uint64_t))

uint64_t web_taken(int fd)
{
    struct tcp_info info = {0};
    socklen_t len = sizeof info;
    int unread = 0;
    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) != 0 || len < INFO_BYTES ||
        ioctl(fd, FIONREAD, &unread) != 0 || (uint64_t)unread > info.tcpi_bytes_received) {
        return 0;
    }
    return info.tcpi_bytes_received - (uint64_t)unread;
}

uint64_t web_quiet_ms(int fd)
{
    struct tcp_info info = {0};
    socklen_t len = sizeof info;
    return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) == 0 ? info.tcpi_last_data_recv : 0;
}
