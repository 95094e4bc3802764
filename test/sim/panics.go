package sim

import (
	"testing"

	"github.com/sirupsen/logrus"
)

// failOnPanic is a hook for the servers' log. It fails the run at a panic that a server has survived.
type failOnPanic struct{ t testing.TB }

func (failOnPanic) Levels() []logrus.Level { return []logrus.Level{logrus.ErrorLevel} }

func (h failOnPanic) Fire(e *logrus.Entry) error {
	if value, ok := e.Data["panic"]; ok {
		h.t.Errorf("panic: %v\n%v", value, e.Data["stack"])
	}
	return nil
}
