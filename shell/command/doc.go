// Package command lists the commands of the shell and registers them with package cli, the framework.
// Programs that run commands import this package, so that they get all of them.
//
// Each package below it holds one family. Record operations use package client, and administration and
// diagnosis client/admin. A new command needs an entry in the list of its family, two
// examples, and transcripts in shell/testdata. The tests here run whole command lines.
package command
