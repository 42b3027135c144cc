module github.com/pion/datachannel

go 1.27.0
