// Package read_test tests replica/read through the Pegasus front. Beside that package, these tests would add the
// servers' modules to the go.sum of every program that imports test/fakekv.
package read_test
