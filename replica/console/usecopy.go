package console

import "errors"

// useCopy serves ops.UseCopyCommand.
func (c *Console) useCopy(args []string) (string, error) {
	if len(args) != 1 || args[0] == "" {
		return "", errors.New("expected the directory of one retained copy, as reported by doctor")
	}
	if err := c.o.Host.UseCopy(args[0]); err != nil {
		return "", err
	}
	return "the replica is restarting from the copy, and will apply later writes from its raft log", nil
}
