// Package obs provides logging, metrics and the HTTP pages for health checks and profiles. It also
// routes the logs of dragonboat and memberlist into ours.
//
// Loggers and registries are passed in and not global, so that several servers can run in one
// process. The exception is InstallRaftLogger.
package obs
