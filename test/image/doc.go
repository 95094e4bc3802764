// Package image tests the onebox of the container image, without a container engine. It runs the image's files and
// default command in one network namespace, and the clients in another. That takes Linux and root.
//
// The image is built around the program under test, unless ARION_IMAGE has the absolute path of one.
package image
