// Package diagnose has the commands that look for faults and watch the load.
package diagnose
