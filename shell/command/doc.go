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
package command
