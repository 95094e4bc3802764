//go:build !asan

package rocks

const sanitised = false
