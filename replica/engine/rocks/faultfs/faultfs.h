#ifndef ARION_FAULTFS_H
#define ARION_FAULTFS_H

typedef struct faultfs_plan faultfs_plan;

// The strings must remain valid until the plan is removed.
faultfs_plan* faultfs_add(const char* prefix, const char* pattern, long skip, long times, int error);
void faultfs_remove(faultfs_plan* p);
void faultfs_stop(faultfs_plan* p);
long faultfs_matched(faultfs_plan* p);
const char* faultfs_first_failed(faultfs_plan* p);

#endif
