CREATE TABLE user (id TEXT PRIMARY KEY, name TEXT NOT NULL, email TEXT NOT NULL UNIQUE,
  emailVerified INTEGER NOT NULL, image TEXT, createdAt DATE NOT NULL, updatedAt DATE NOT NULL);
CREATE TABLE session (id TEXT PRIMARY KEY, userId TEXT NOT NULL REFERENCES user ON DELETE CASCADE,
  token TEXT NOT NULL UNIQUE, expiresAt DATE NOT NULL, ipAddress TEXT, userAgent TEXT,
  createdAt DATE NOT NULL, updatedAt DATE NOT NULL);
CREATE TABLE account (id TEXT PRIMARY KEY, userId TEXT NOT NULL REFERENCES user ON DELETE CASCADE,
  accountId TEXT NOT NULL, providerId TEXT NOT NULL, password TEXT, scope TEXT, idToken TEXT,
  accessToken TEXT, accessTokenExpiresAt DATE, refreshToken TEXT, refreshTokenExpiresAt DATE,
  createdAt DATE NOT NULL, updatedAt DATE NOT NULL);
CREATE TABLE verification (id TEXT PRIMARY KEY, identifier TEXT NOT NULL, value TEXT NOT NULL,
  expiresAt DATE NOT NULL, createdAt DATE NOT NULL, updatedAt DATE NOT NULL);
