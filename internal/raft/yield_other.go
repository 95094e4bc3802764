//go:build !linux

package raft

func yieldThread() {}
