package fsm

// Clone returns a second machine with the same state.
func (m *Machine) Clone() *Machine {
	clone := New()
	inv, sum := m.Checksum()
	clone.publish(inv, sum, true)
	return clone
}

var ImpliedRoot = impliedRoot
