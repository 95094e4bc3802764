// This file keeps the recorded answers out of the module that users of the Go client download.
module answers
