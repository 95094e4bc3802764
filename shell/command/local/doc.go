// Package local has the commands that concern the shell itself: its settings and saved connections.
package local
