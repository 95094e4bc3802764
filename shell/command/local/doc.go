// Package local implements the commands that affect only the shell itself, such as its settings and saved
// profiles.
package local
