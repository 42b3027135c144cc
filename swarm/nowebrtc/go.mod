module github.com/pion/webrtc/v4

go 1.27.0

require github.com/pion/logging v0.2.4
