// Package webrtc replaces github.com/pion/webrtc/v4, which the BitTorrent library imports for peers in web browsers. Luna
// disables these peers. The replacement has the declarations that the BitTorrent library uses, and opens no connections.
// Without WebRTC, luna-install is smaller, and every booting node downloads luna-install.
package webrtc

import (
	"errors"

	"github.com/pion/logging"
)

var errUnsupported = errors.New("WebRTC is not supported")

// The declarations below have the meaning of the same names in github.com/pion/webrtc/v4.
type (
	SettingEngine  struct{ LoggerFactory logging.LoggerFactory }
	API            struct{}
	Configuration  struct{ ICEServers []ICEServer }
	ICEServer      struct{ URLs []string }
	PeerConnection struct{}
	DataChannel    struct{}
	Transport      struct{} // stands for the SCTP, DTLS and ICE transports

	DataChannelInit    struct{}
	OfferOptions       struct{}
	AnswerOptions      struct{}
	SessionDescription struct{}
	StatsReport        struct{}

	PeerConnectionState int
	ICECandidatePair    struct{ Local, Remote *ICECandidate }
	ICECandidate        struct {
		Address string
		Port    uint16
	}
)

func (*SettingEngine) DetachDataChannels() {}

func WithSettingEngine(SettingEngine) func(*API) { return nil }
func NewAPI(...func(*API)) *API                  { return &API{} }

// NewPeerConnection always returns an error, so the methods of a connection are never called.
func (*API) NewPeerConnection(Configuration) (*PeerConnection, error) { return nil, errUnsupported }

func (*PeerConnection) OnConnectionStateChange(func(PeerConnectionState)) {}
func (*PeerConnection) OnDataChannel(func(*DataChannel))                  {}
func (*PeerConnection) SetLocalDescription(SessionDescription) error      { return errUnsupported }
func (*PeerConnection) SetRemoteDescription(SessionDescription) error     { return errUnsupported }
func (*PeerConnection) LocalDescription() *SessionDescription             { return nil }
func (*PeerConnection) GetStats() StatsReport                             { return StatsReport{} }
func (*PeerConnection) SCTP() Transport                                   { return Transport{} }
func (*PeerConnection) Close() error                                      { return nil }
func (*PeerConnection) CreateOffer(*OfferOptions) (SessionDescription, error) {
	return SessionDescription{}, errUnsupported
}
func (*PeerConnection) CreateAnswer(*AnswerOptions) (SessionDescription, error) {
	return SessionDescription{}, errUnsupported
}
func (*PeerConnection) CreateDataChannel(string, *DataChannelInit) (*DataChannel, error) {
	return nil, errUnsupported
}

func GatheringCompletePromise(*PeerConnection) <-chan struct{} { return nil }

func (t Transport) Transport() Transport                               { return t }
func (t Transport) ICETransport() Transport                            { return t }
func (Transport) GetSelectedCandidatePair() (*ICECandidatePair, error) { return nil, errUnsupported }

func (*DataChannel) OnClose(func()) {}
func (*DataChannel) OnOpen(func())  {}
func (*DataChannel) Close() error   { return nil }
func (*DataChannel) Detach() (interface {
	Read([]byte) (int, error)
	Write([]byte) (int, error)
	Close() error
}, error) {
	return nil, errUnsupported
}

func (PeerConnectionState) String() string { return "" }
