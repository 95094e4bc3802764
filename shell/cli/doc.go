// Package cli is the framework of the shell's commands, which serves the prompt, scripts, the command line
// and the web console alike. Package command registers the commands themselves.
//
// A command goes this way:
//
//   - Session.Run finds its Verb (verb.go), in the form for the model of the table (model.go).
//   - The flags are parsed (tree.go), and the common ones applied (flags.go).
//   - The verb's function reads arguments and writes rows through a Run (invocation.go). It either
//     ends the result with Done or returns an error, never both.
//   - It stays with one table (scope.go), and ignores no flag in silence (unused.go).
//   - A verb that administers first makes a Plan, which may need confirmation (safety.go).
//   - An error becomes a message, advice and an exit status in one place (failure.go).
//
// The context passed to a verb does not include Session.Timeout, because scans, jobs and confirmation
// prompts may take much longer. Verbs apply it to each step through helpers: OnTable for record
// operations, Administer for administrative calls, and Brief for one call within a long job.
package cli
