package console

import "errors"

// useCopy serves ops.UseCopyCommand.
func (c *Console) useCopy(args []string) (string, error) {
	if len(args) != 1 || args[0] == "" {
		return "", errors.New("give the directory of one kept copy, as doctor names it")
	}
	if err := c.o.Host.UseCopy(args[0]); err != nil {
		return "", err
	}
	return "the replica continues from the copy, and applies the later writes from its raft log", nil
}
