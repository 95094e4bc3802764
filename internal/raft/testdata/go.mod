// This file keeps the stored logs out of the module that users of the Go client download.
module logs
