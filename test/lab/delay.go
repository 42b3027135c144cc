package lab

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"time"
)

// DelayVariable is the environment variable with the longest delay of the start of a server, such as "2s".
const DelayVariable = "LUNA_LAB_DELAY"

// Delay lets a command wait for a random time before it runs its program, if [DelayVariable] is set. So a test fails if it does not
// wait for its server. The program keeps the process ID of the command.
func Delay(cmd *exec.Cmd) error {
	text := os.Getenv(DelayVariable)
	if text == "" {
		return nil
	}
	longest, err := time.ParseDuration(text)
	if err != nil || longest < 0 {
		return fmt.Errorf("lab: %s=%s is no delay: write a time such as 2s", DelayVariable, text)
	}
	script := fmt.Sprintf(`/bin/sleep %.3f && exec "$@"`, rand.N(longest+1).Seconds())
	cmd.Args = append([]string{"sh", "-c", script, "sh", cmd.Path}, cmd.Args[1:]...)
	cmd.Path = "/bin/sh"
	return nil
}
