package initrd

// JoinResult is joinResult, for tests.
var JoinResult = joinResult
