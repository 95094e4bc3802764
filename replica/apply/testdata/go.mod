// This file keeps the fixtures out of the module that users of the Go client download.
module fixtures
