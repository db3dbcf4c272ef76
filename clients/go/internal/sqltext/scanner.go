// Package sqltext splits SQL text into tokens by SQLite's rules. It validates nothing.
package sqltext

import "strings"

// Kind is the class of a token.
type Kind int

const (
	End       Kind = iota // The end of the text.
	Word                  // A keyword, a bare name or a run of digits.
	Quoted                // A string literal or a quoted name.
	Parameter             // ?, ?1, :name, @name or $name.
	Symbol                // Any other single byte.
)

// Token is a part of the text. Start is its offset in bytes.
type Token struct {
	Kind  Kind
	Text  string
	Start int
}

// End returns the offset of the byte after the token.
func (t Token) End() int { return t.Start + len(t.Text) }

// Is reports whether the token is one of these keywords or symbols, in any case.
func (t Token) Is(words ...string) bool {
	for _, word := range words {
		if SameName(t.Text, word) {
			return true
		}
	}
	return false
}

// Name returns the token's text without its quotes.
func (t Token) Name() string {
	if t.Kind != Quoted || len(t.Text) < 2 {
		return t.Text
	}
	quote, inner := t.Text[:1], t.Text[1:len(t.Text)-1]
	if quote == "[" {
		return inner
	}
	return strings.ReplaceAll(inner, quote+quote, quote)
}

// SameName compares names as SQLite does, which ignores the case of ASCII letters only.
func SameName(a, b string) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range len(a) {
		if lower := a[i] | 0x20; a[i] != b[i] && (lower != b[i]|0x20 || lower < 'a' || lower > 'z') {
			return false
		}
	}
	return true
}

// Scanner reads the tokens of Text, and skips white space and comments.
type Scanner struct {
	Text string
	at   int
}

// Tokens returns all tokens of the text.
func Tokens(text string) (tokens []Token) {
	scanner := Scanner{Text: text}
	for token := scanner.Next(); token.Kind != End; token = scanner.Next() {
		tokens = append(tokens, token)
	}
	return tokens
}

// Next returns the next token. An unterminated quote or comment extends to the end of the text.
func (s *Scanner) Next() Token {
	s.skipBlanks()
	start := s.at
	if start == len(s.Text) {
		return Token{End, "", start}
	}
	first, kind := s.Text[start], Symbol
	s.at++
	switch {
	case first == '\'' || first == '"' || first == '`':
		kind = Quoted
		quote := s.Text[start:s.at]
		for s.skipPast(quote); strings.HasPrefix(s.Text[s.at:], quote); s.skipPast(quote) {
			s.at++
		}
	case first == '[':
		kind = Quoted
		s.skipPast("]")
	case first == '?':
		kind = Parameter
		s.skipWhile(isDigit)
	case first == ':' || first == '@' || first == '$':
		kind = Parameter
		s.skipWhile(isWordByte)
	case isWordByte(first):
		kind = Word
		s.skipWhile(isWordByte)
	}
	return Token{kind, s.Text[start:s.at], start}
}

func (s *Scanner) skipBlanks() {
	const byteOrderMark = "\ufeff"
	for s.at < len(s.Text) {
		switch rest := s.Text[s.at:]; {
		case rest[0] == ' ' || (rest[0] >= '\t' && rest[0] <= '\r'):
			s.at++
		case strings.HasPrefix(rest, "--"):
			s.skipPast("\n")
		case strings.HasPrefix(rest, "/*"):
			s.at += 2
			s.skipPast("*/")
		case strings.HasPrefix(rest, byteOrderMark):
			s.at += len(byteOrderMark)
		default:
			return
		}
	}
}

func (s *Scanner) skipPast(end string) {
	if found := strings.Index(s.Text[s.at:], end); found >= 0 {
		s.at += found + len(end)
	} else {
		s.at = len(s.Text)
	}
}

func (s *Scanner) skipWhile(matches func(byte) bool) {
	for s.at < len(s.Text) && matches(s.Text[s.at]) {
		s.at++
	}
}

func isDigit(b byte) bool { return b >= '0' && b <= '9' }

func isWordByte(b byte) bool {
	return (b|0x20 >= 'a' && b|0x20 <= 'z') || isDigit(b) || b == '_' || b == '$' || b >= 0x80
}
