package power

import (
	"testing"
	"time"

	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/inventory"
)

func TestPermit(t *testing.T) {
	start := time.Unix(1e9, 0)
	login := func(user, password string) bmc.Login { return bmc.Login{User: user, Password: password} }
	a, b, c, guess, sheet := login("ladmin", "a"), login("ladmin", "b"), login("ladmin", "c"), login("ladmin", "guess"), login("root", "sheet")
	for name, tt := range map[string]struct {
		refused     []bmc.Login
		try         bmc.Login
		later       time.Duration
		retry, want bool
	}{
		"second password":                {refused: []bmc.Login{a}, try: b, want: true},
		"repetition":                     {refused: []bmc.Login{a}, try: a},
		"repetition after the pause":     {refused: []bmc.Login{a}, try: a, later: firstLoginPause, want: true},
		"third password of a user":       {refused: []bmc.Login{a, b}, try: c, later: quietTime - time.Second},
		"third password after the pause": {refused: []bmc.Login{a, b}, try: c, later: quietTime, want: true},
		"third password on request":      {refused: []bmc.Login{a, b}, try: c, retry: true, want: true},
		"another user":                   {refused: []bmc.Login{a, b}, try: sheet, want: true},
		"repetition after two failures":  {refused: []bmc.Login{sheet, a}, try: a, later: firstLoginPause},
		"wrong sheet":                    {refused: []bmc.Login{sheet}, try: sheet, later: 2 * maxLoginPause},
		"guess":                          {refused: []bmc.Login{a}, try: guess, want: true},
		"guess after two failures":       {refused: []bmc.Login{sheet, a}, try: guess, later: maxLoginPause},
		"guess on request":               {refused: []bmc.Login{sheet, a}, try: guess, retry: true, want: true},
		"guess that could lock":          {refused: []bmc.Login{a, b}, try: guess, retry: true},
	} {
		var refused []inventory.RefusedLogin
		for _, l := range tt.refused {
			refused = append(refused, inventory.RefusedLogin{Login: refusalsOf(l, nil).own.Login, User: l.User, Count: 1, At: start})
		}
		g := guard{node: &inventory.Node{}, guesses: []bmc.Login{guess}, retry: tt.retry}
		g.node.BMCPassword = sheet.Password
		if err := g.permit(tt.try, refusalsOf(tt.try, refused), start.Add(tt.later)); (err == nil) != tt.want {
			t.Errorf("%s: %v", name, err)
		}
	}
}
