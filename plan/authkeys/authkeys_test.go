package authkeys

import "testing"

func TestParse(t *testing.T) {
	for _, want := range []Line{
		{Text: "ssh-rsa\tAAAAa", Key: "ssh-rsa AAAAa"},
		{Text: "ssh-rsa AAAAa AAAAb c", Key: "ssh-rsa AAAAa", Comment: "AAAAb c"},
		{Text: `no-pty,command="a \" ssh-rsa AAAAb" ssh-rsa AAAAa c`, Options: `no-pty,command="a \" ssh-rsa AAAAb"`, Key: "ssh-rsa AAAAa", Comment: "c"},
		{Text: "# ssh-rsa AAAAa"},
		{Text: "no key"},
		{},
	} {
		got := parse(" " + want.Text + "\r\n")
		if got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestEdit(t *testing.T) {
	const text = "# heads\nt AAAAa h1\nno-pty t AAAAb h2\n"
	for _, tt := range []struct{ keys, with, without string }{
		{"", text, text},
		{"t AAAAc h3\r\n", text + "t AAAAc h3", text},
		{"t AAAAa other", text, "# heads\nno-pty t AAAAb h2\n"},
		{"t AAAAb", "# heads\nt AAAAa h1\nt AAAAb", "# heads\nt AAAAa h1\n"},
	} {
		with := With(text, tt.keys)
		without := Without(text, tt.keys)
		if with != tt.with || With(with, tt.keys) != with || without != tt.without {
			t.Errorf("%q: with: %q, without: %q", tt.keys, with, without)
		}
	}
}
