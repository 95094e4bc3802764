// Package cli is the framework for the shell's commands. The prompt, scripts, the command line and the web
// console all use it. Package command registers the commands themselves.
//
// A command is processed as follows:
//
//   - Session.Run looks up the Verb (verb.go) and selects its variant for the table's data model (model.go).
//   - The flags are parsed (tree.go), and the common flags are applied (flags.go).
//   - The verb's function reads arguments and writes rows through a Run (invocation.go). It either finishes
//     the result with Done or returns an error, never both.
//   - The command is bound to one table (scope.go), and any flag that it does not use is reported
//     (unused.go).
//   - An administrative verb first builds a Plan, which may need confirmation (safety.go).
//   - Errors are converted to a message, advice and an exit status in one place (failure.go).
//
// The context passed to a verb does not include Session.Timeout, because scans, jobs and confirmation prompts
// may take much longer. Verbs apply the timeout to each step through helpers: OnTable for record operations,
// Administer for administrative calls, and Brief for one call within a long job.
package cli
