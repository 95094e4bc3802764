//go:build cgo

#define _GNU_SOURCE
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

static const long monitor_slack_ns = 1000000;

static atomic_int monitor;
// The monitor's original slack. It is 0 until the slack has been changed.
static atomic_long usual_slack_ns;

static int is_monitor(void) { return syscall(SYS_gettid) == monitor; }

// Without privileges, a thread can change only its own slack, so the monitor does that in a signal handler.
static void on_signal(int number) {
  const int saved = errno;
  if (is_monitor() && usual_slack_ns == 0) {
    const long usual = prctl(PR_GET_TIMERSLACK);
    if (usual > 0 && usual < monitor_slack_ns && prctl(PR_SET_TIMERSLACK, monitor_slack_ns) == 0) usual_slack_ns = usual;
  }
  errno = saved;
}

int arion_signal_monitor(int thread) {
  const struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_ONSTACK | SA_RESTART};
  monitor = thread;
  return sigaction(SIGRTMAX - 1, &action, NULL) == 0 ? syscall(SYS_tgkill, getpid(), thread, SIGRTMAX - 1) : -1;
}

int arion_monitor_is_slow(void) { return usual_slack_ns != 0; }

int __real_pthread_create(pthread_t *, const pthread_attr_t *, void *(*)(void *), void *);

// A new thread inherits the slack of its creator, and the monitor creates threads when it hands off a Go processor. The
// linker therefore redirects pthread_create to this function. The runtime blocks all signals around that call, so
// on_signal cannot interrupt it.
int __wrap_pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*run)(void *), void *argument) {
  if (usual_slack_ns == 0 || !is_monitor()) return __real_pthread_create(thread, attributes, run, argument);
  prctl(PR_SET_TIMERSLACK, (long)usual_slack_ns);
  const int result = __real_pthread_create(thread, attributes, run, argument);
  prctl(PR_SET_TIMERSLACK, monitor_slack_ns);
  return result;
}
