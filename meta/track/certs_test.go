package track

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestWrongCertificateIsListedWhileItIsShown(t *testing.T) {
	now := time.Unix(1000, 0)
	tracker := New(time.Second, func() time.Time { return now })
	tracker.WrongCertificate("stopped", "one")
	tracker.WrongCertificate("running", "two")
	now = now.Add(wrongCertShown)
	tracker.WrongCertificate("running", "two")
	require.Len(t, tracker.WrongCertificates(), 2)
	now = now.Add(time.Second)
	require.Equal(t, map[string]string{"running": "two"}, tracker.WrongCertificates())
}
