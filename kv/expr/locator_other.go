//go:build !amd64 || purego

package expr

const hasVectorScan = false

func vectorScan(l *locator, _ int) { l.state = scanDeclined }
