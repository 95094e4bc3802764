//go:build !asan

package rocks

const sanitized = false
