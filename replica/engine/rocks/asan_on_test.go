//go:build asan

package rocks

const sanitized = true
