// Package system tests features in whole clusters: deletes, disks, feeds, Redis's round trips, swaps and zones.
// The name of each file begins with its feature. They share a package because each test program links the whole server.
package system
