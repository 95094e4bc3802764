// Package duplication has the commands that send tables to other clusters.
package duplication
