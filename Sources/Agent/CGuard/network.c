#define _GNU_SOURCE
#include "cguard.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <linux/magic.h>
#include <linux/rtnetlink.h>
#include <net/route.h>
#include <netinet/in.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <unistd.h>

int cguard_can_change_network(void) {
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3];
    return syscall(SYS_capget, &header, sets) == 0 && (sets[0].effective >> CAP_NET_ADMIN & 1);
}

static void set_address(struct sockaddr *target, uint32_t bits) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(bits)}};
    memcpy(target, &address, sizeof address);
}

int cguard_route_to_loopback(uint32_t network, uint32_t mask) {
    char device[] = "lo";
    struct rtentry route = {.rt_flags = RTF_UP, .rt_dev = device};
    set_address(&route.rt_dst, network);
    set_address(&route.rt_genmask, mask);
    int control = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (control < 0) return -1;
    int error = ioctl(control, SIOCADDRT, &route) == 0 || errno == EEXIST ? 0 : errno;
    close(control);
    errno = error;
    return error ? -1 : 0;
}

// Returns the index of the node's end of a container's link, or 0. The container may have mounted its own files at /sys,
// so only an answer from the kernel's counts.
static int outer_link(int pid) {
    char text[40];
    snprintf(text, sizeof text, "/proc/%d/root/sys", pid);
    int folder = open(text, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (folder < 0) return 0;
    int file = openat(folder, "devices/virtual/net/eth0/iflink", O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    struct statfs system;
    struct stat outer, inner;
    memset(text, 0, sizeof text);
    int is_read = file >= 0 && fstatfs(folder, &system) == 0 && system.f_type == SYSFS_MAGIC && fstat(folder, &outer) == 0 &&
                  fstat(file, &inner) == 0 && outer.st_dev == inner.st_dev && read(file, text, sizeof text - 1) > 0;
    if (file >= 0) close(file);
    close(folder);
    return is_read ? atoi(text) : 0;
}

int cguard_enable_hairpin(int pid) {
    struct {
        struct nlmsghdr header;
        struct ifinfomsg link;
        struct rtattr settings, mode;
        unsigned char value[4];
    } request = {
        .header = {.nlmsg_len = sizeof request, .nlmsg_type = RTM_SETLINK, .nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK},
        .link = {.ifi_family = AF_BRIDGE, .ifi_index = outer_link(pid)},
        .settings = {.rta_len = RTA_LENGTH(RTA_SPACE(1)), .rta_type = IFLA_PROTINFO | NLA_F_NESTED},
        .mode = {.rta_len = RTA_LENGTH(1), .rta_type = IFLA_BRPORT_MODE},
        .value = {1},
    };
    if (request.link.ifi_index <= 0) return -1;
    int control = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    if (control < 0) return -1;
    struct {
        struct nlmsghdr header;
        struct nlmsgerr result;
    } answer;
    // The kernel has answered when `send` returns.
    int is_done = send(control, &request, sizeof request, 0) > 0 &&
                  recv(control, &answer, sizeof answer, MSG_DONTWAIT) == sizeof answer && answer.result.error == 0;
    close(control);
    return is_done ? 0 : -1;
}

int cguard_enter_network(int pid) {
    char path[40];
    snprintf(path, sizeof path, "/proc/%d/ns/net", pid);
    int network = open(path, O_RDONLY | O_CLOEXEC);
    if (network < 0) return -1;
    int result = setns(network, CLONE_NEWNET);
    close(network);
    return result;
}
