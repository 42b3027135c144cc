package agent

import "github.com/clustervision/luna/fsm"

// StateMachine returns the state machine of a member.
func (a *Agent) StateMachine() *fsm.Machine { return a.current().machine }
