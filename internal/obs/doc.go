// Package obs provides logging, metrics and the HTTP pages for health checks and profiles. It also
// routes the log of memberlist into ours.
//
// Loggers and registries are passed in and not global, so that several servers can run in one
// process.
package obs
