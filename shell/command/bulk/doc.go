// Package bulk has the commands that move whole tables: import, export, copies and bulk loads.
package bulk
