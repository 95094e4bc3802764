// Package bulk implements the shell commands that transfer whole tables: imports, exports, copies and bulk
// loads.
package bulk
