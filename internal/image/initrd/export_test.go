package initrd

// MoveResult is moveResult, for tests.
var MoveResult = moveResult
