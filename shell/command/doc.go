// Package command holds the verbs of the shell: one command tree that serves the prompt, scripts,
// the command line and the web console alike.
//
// A command goes this way:
//
//   - Session.Run finds its verb (verb.go), in the form for the model of the table (model.go).
//   - invocation.execute parses the flags (tree.go) and applies the common ones (flags.go).
//   - The verb's run function reads arguments and writes rows through verbRun (invocation.go). It
//     either ends the result with done or returns an error, never both.
//   - A verb that administers first makes a plan, which may need confirmation (safety.go).
//   - An error becomes a message, advice and an exit status in one place (failure.go).
//
// The other files each hold a family of verbs. A new verb needs an entry in one of the lists of
// fillRegistry, two examples, and transcripts in shell/testdata.
//
// # Timeouts
//
// The context passed to a verb does not include Session.Timeout, because scans, jobs and
// confirmation prompts may take much longer. Verbs apply it to each step through helpers: onTable
// for record operations, administer and meta for administrative calls, and brief for one call
// within a long job.
//
// # Talking to the cluster
//
// Record operations use package client, and administration that the Pegasus protocol defines uses
// client/admin. Other administration, such as drains and backups, is sent to the meta servers as
// text commands (remote.go). Reports are collected by ops/survey and evaluated by package ops.
package command
