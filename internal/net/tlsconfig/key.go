package tlsconfig

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"hash"
	"strings"
)

var (
	errNoPEM   = errors.New("no private key found")
	errPass    = errors.New("the private key is encrypted, and tls-key-file-pass is missing or wrong")
	errMethod  = errors.New("the key's encryption is not supported: use PBES2 with PBKDF2 and AES")
	errPadding = errors.New("wrong padding")
)

// plainKey returns the private key of a PEM file as PEM, decrypted if it has to be.
func plainKey(b []byte, pass string) ([]byte, error) {
	blocks, err := parsePEM(b)
	if err != nil {
		return nil, err
	}
	for _, block := range blocks {
		if block.Type != "PRIVATE KEY" && !strings.HasSuffix(block.Type, " PRIVATE KEY") {
			continue
		}
		der, err := block.Bytes, error(nil)
		switch {
		case block.Type == "ENCRYPTED PRIVATE KEY":
			der, err = decryptPKCS8(der, pass)
		case block.Headers["DEK-Info"] != "":
			//lint:ignore SA1019 the form is weak, but such files exist
			der, err = x509.DecryptPEMBlock(block.Block, []byte(pass))
			// With one wrong passphrase in 256 the padding looks right.
			if err != nil || !unmarshal(der, &asn1.RawValue{}) {
				err = errPass
			}
		}
		if err != nil {
			return nil, err
		}
		return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
	}
	return nil, errNoPEM
}

// The structures of PKCS #8 and PKCS #5 version 2.
type (
	encryptedKey struct {
		Algorithm pkix.AlgorithmIdentifier
		Data      []byte
	}
	pbes2Params struct {
		KDF, Cipher pkix.AlgorithmIdentifier
	}
	pbkdf2Params struct {
		Salt   []byte
		Rounds int
		Length int                      `asn1:"optional"`
		PRF    pkix.AlgorithmIdentifier `asn1:"optional"`
	}
)

var (
	oidPBES2  = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 5, 13}
	oidPBKDF2 = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 5, 12}
)

// prfs maps the OID of each supported PBKDF2 pseudorandom function to its hash. "" is the default.
var prfs = map[string]func() hash.Hash{
	"":                    sha1.New,
	"1.2.840.113549.2.7":  sha1.New,
	"1.2.840.113549.2.9":  sha256.New,
	"1.2.840.113549.2.10": sha512.New384,
	"1.2.840.113549.2.11": sha512.New,
}

// keyCiphers are the ciphers that keys are encrypted with, all in CBC mode.
var keyCiphers = map[string]struct {
	keyLen int
	block  func(key []byte) (cipher.Block, error)
}{
	"2.16.840.1.101.3.4.1.2":  {16, aes.NewCipher},
	"2.16.840.1.101.3.4.1.22": {24, aes.NewCipher},
	"2.16.840.1.101.3.4.1.42": {32, aes.NewCipher},
	"1.2.840.113549.3.7":      {24, des.NewTripleDESCipher},
}

// roundsMost bounds the rounds of PBKDF2: a file must not keep the server busy for
// minutes.
const roundsMost = 20_000_000

// decryptPKCS8 returns the key in der, which pass encrypts by PBES2.
func decryptPKCS8(der []byte, pass string) ([]byte, error) {
	var key encryptedKey
	var outer pbes2Params
	var kdf pbkdf2Params
	var iv []byte
	isPBES2 := unmarshal(der, &key) && key.Algorithm.Algorithm.Equal(oidPBES2) &&
		unmarshal(key.Algorithm.Parameters.FullBytes, &outer)
	isPBKDF2 := isPBES2 && outer.KDF.Algorithm.Equal(oidPBKDF2) && unmarshal(outer.KDF.Parameters.FullBytes, &kdf)
	if !isPBKDF2 || !unmarshal(outer.Cipher.Parameters.FullBytes, &iv) {
		return nil, errMethod
	}
	with, known := keyCiphers[outer.Cipher.Algorithm.String()]
	prf := prfs[kdf.PRF.Algorithm.String()]
	if !known || prf == nil || kdf.Rounds < 1 || kdf.Rounds > roundsMost {
		return nil, errMethod
	}
	secret, err := pbkdf2.Key(prf, pass, kdf.Salt, kdf.Rounds, with.keyLen)
	if err != nil {
		return nil, err
	}
	block, err := with.block(secret)
	if err != nil {
		return nil, err
	}
	size := block.BlockSize()
	if len(iv) != size || len(key.Data) == 0 || len(key.Data)%size != 0 {
		return nil, errMethod
	}
	plain := make([]byte, len(key.Data))
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(plain, key.Data)
	plain, err = unpad(plain, size)
	if err != nil {
		return nil, errPass
	}
	if _, err := x509.ParsePKCS8PrivateKey(plain); err != nil {
		return nil, errPass
	}
	return plain, nil
}

func unmarshal(der []byte, into any) bool {
	rest, err := asn1.Unmarshal(der, into)
	return err == nil && len(rest) == 0
}

// unpad takes off the padding of a last block of size bytes.
func unpad(b []byte, size int) ([]byte, error) {
	n := int(b[len(b)-1])
	if n == 0 || n > size {
		return nil, errPadding
	}
	for _, c := range b[len(b)-n:] {
		if int(c) != n {
			return nil, errPadding
		}
	}
	return b[:len(b)-n], nil
}
