# The projects of `make bench-builds`. The fields are described in projects.ts.
node-app:
  change: { files: { server.js: console.log(2) } }
  dockerfile: |
    FROM bench-node
    ENV NODE_ENV=production
    WORKDIR /usr/src/app
    COPY package*.json ./
    RUN npm ci --offline --omit=dev && rm -rf ~/.npm
    COPY . .
    EXPOSE 3000
    CMD ["node", "server.js"]
  files: &node
    package.json: '{"name":"app","version":"1.0.0","scripts":{"build":"mkdir dist && node server.js > dist/index.html"}}'
    package-lock.json: '{"name":"app","version":"1.0.0","lockfileVersion":3,"packages":{"":{"name":"app"}}}'
    server.js: console.log("hello")
    node_modules/stale/index.js: stale
    .dockerignore: node_modules
node-site:
  change: { files: { server.js: console.log(2) } }
  dockerfile: |
    FROM bench-node AS Build
    WORKDIR /app
    COPY . .
    RUN npm run --offline build

    FROM bench-busybox
    COPY --from=build /app/dist /www
    CMD httpd -f -h /www
  files: *node
node-mounts:
  change: { files: { package.json: '{"name":"app","version":"2.0.0"}' } }
  dockerfile: |
    FROM bench-node AS deps
    WORKDIR /app
    RUN --mount=type=bind,source=package.json,target=package.json \
        --mount=type=bind,source=package-lock.json,target=package-lock.json \
        --mount=type=cache,target=/root/.npm,sharing=locked \
        npm ci --offline && npm pkg get --offline version > version
    FROM bench-busybox
    COPY --from=deps /app /app
  files: *node
python-app:
  change: { files: { app/__main__.py: print(2) } }
  dockerfile: |
    FROM bench-python
    ENV PYTHONDONTWRITEBYTECODE=1 \
        # Logs appear at once.
        PYTHONUNBUFFERED=1
    WORKDIR /code
    COPY --chown=1001:1001 app/ app/
    RUN python3 -m app > greeting
    USER 1001
    ENTRYPOINT ["python3", "-m", "app"]
  files: &python
    app/__main__.py: print("hello")
    app/__pycache__/old.pyc: stale
    .dockerignore: "**/__pycache__"
python-venv:
  change: { text: [/opt/venv, /srv/venv] }
  dockerfile: |
    FROM bench-python AS base
    ENV VIRTUAL_ENV=/opt/venv
    ENV PATH="$VIRTUAL_ENV/bin:$PATH"
    FROM base AS builder
    RUN python3 -m venv --without-pip $VIRTUAL_ENV
    FROM base
    COPY --from=builder $VIRTUAL_ENV $VIRTUAL_ENV
    COPY app /app
  files: *python
go-scratch:
  change: { files: { main.go: "package main\nfunc main() {}\n" } }
  dockerfile: |
    FROM bench-go
    WORKDIR /src
    COPY go.mod *.go ./
    RUN CGO_ENABLED=0 go build -ldflags="-s -w" -o /server .
    FROM scratch
    COPY --from=0 /server /server
    USER 65534:65534
    ENTRYPOINT ["/server"]
  files: &go
    go.mod: "module server\ngo 1.19\n"
    main.go: "package main\nfunc main() { println(\"hello\") }\n"
go-mounts:
  change: { files: { main.go: "package main\nfunc main() {}\n" } }
  dockerfile: |
    FROM --platform=$BUILDPLATFORM bench-go AS build
    ARG TARGETOS TARGETARCH
    WORKDIR /src
    RUN --mount=target=. --mount=type=cache,id=go,target=/root/.cache/go-build \
        GOOS=$TARGETOS GOARCH=$TARGETARCH go build -o /out/server-$TARGETOS-$TARGETARCH .
    FROM bench-busybox
    COPY --from=build --chmod=750 /out/ /usr/local/bin/
  files: *go
java-jar:
  change: { files: { src/Main.java: "class Main {}" } }
  dockerfile: |
    FROM bench-java AS build
    COPY src /build/src
    WORKDIR /build
    RUN javac -d classes src/Main.java \
     && jar --create --file app-1.0.jar --date 2020-01-01T00:00:00Z --main-class Main -C classes .
    FROM bench-busybox
    ARG JAR_FILE=/build/*.jar
    COPY --from=build ${JAR_FILE} app.jar
    VOLUME /tmp
    ENTRYPOINT ["sh", "-c", "java ${JAVA_OPTS} -jar /app.jar"]
  files:
    src/Main.java: 'class Main { public static void main(String[] args) { System.out.println("hello"); } }'
static-site:
  change: { files: { .dockerignore: "README.md\nDockerfile\n.dockerignore" } }
  dockerfile: |
    FROM bench-busybox
    LABEL org.opencontainers.image.title="A site" version=1
    COPY . /www/
    EXPOSE 80 443/tcp 53/udp
    STOPSIGNAL SIGQUIT
    HEALTHCHECK --interval=30s --timeout=3s --retries=2 CMD nc -z localhost 80 || exit 1
  files:
    index.html: hello
    "über uns/index.html": about
    README.md: kept
    NOTES.md: ignored
    .dockerignore: "*.md\n!README.md\nDockerfile\n.dockerignore"
arguments:
  change: { args: { CHANNEL: edge } }
  args: { VERSION: "2 beta", BASE: busybox }
  dockerfile: |
    ARG BASE=missing
    ARG CHANNEL=stable
    FROM bench-${BASE}:${TAG:-latest}
    ARG CHANNEL
    ARG VERSION=1
    ENV RELEASE=${VERSION}-${CHANNEL} FALLBACK=${BASE:-unset}
    RUN echo "$VERSION $CHANNEL $BASE" > /release
target:
  change: { text: [touch /base, touch /other] }
  target: development
  dockerfile: |
    FROM bench-busybox AS base
    RUN touch /base
    FROM base AS development
    ENV MODE development mode
    FROM base AS production
    RUN false
users:
  change: { text: [--chown=app:app, --chown=web:app] }
  dockerfile: |
    FROM bench-busybox
    RUN echo app:x:1200:1200::/srv:/bin/sh >> /etc/passwd && echo app:x:1200: >> /etc/group
    COPY --chown=app:app settings /srv/app/
    COPY --chown=1000660000 settings /srv/large-id
    USER web
    RUN echo $(id -u) $HOME > /tmp/id
  files: { settings: text }
removals:
  change: { files: { settings: other } }
  dockerfile: |
    FROM bench-busybox
    RUN mkdir -p /opt/a/b && touch /opt/a/b/old /opt/file
    RUN rm -rf /opt/a /www /bin/wget && mkdir /opt/a && touch /opt/a/new
    RUN ln -s /opt/a /link && chmod 4755 /opt/file
    COPY settings /link/
  files: { settings: text }
archive:
  change: { files: { release/read me: other } }
  prepare: tar -czf release.tar.gz release
  dockerfile: |
    FROM bench-busybox
    ADD release.tar.gz /opt/
    ADD ["release/read me", "/docs/"]
    COPY release.tar.gz /packed/
  files: { release/read me: text }
entrypoint-script:
  change: { text: [/bin/ash, /bin/sh] }
  dockerfile: |
    from bench-busybox
    maintainer The team
    shell ["/bin/ash", "-eo", "pipefail", "-c"]
    copy entrypoint.sh /usr/local/bin/
    run ["chmod", "+x", "/usr/local/bin/entrypoint.sh"]
    run echo $0 | tee /shell
    entrypoint ["entrypoint.sh"]
    cmd ["serve"]
  files: { entrypoint.sh: "#!/bin/sh\nexec \"$@\"\n" }
triggers:
  change: { files: { settings: longer text } }
  dockerfile: |
    FROM bench-busybox AS template
    ONBUILD COPY settings /etc/
    ONBUILD RUN wc -c /etc/settings > /size
    FROM template
    ONBUILD RUN true
  files: { settings: text }
database:
  change: { text: [/var/lib/data, /var/lib/other] }
  dockerfile: |
    FROM bench-busybox
    ENV DATA /var/lib/data
    RUN set -eux; \
        mkdir -p "$DATA"; \
        chown web:web "$DATA"; \
        chmod 700 "$DATA"
    VOLUME ["$DATA"]
    WORKDIR /var
    WORKDIR lib
    RUN pwd > here
tool-from-image:
  change: { text: [hello, bye] }
  dockerfile: |
    FROM scratch
    COPY --from=bench-busybox:latest /bin/busybox /bin/sh
    RUN echo hello > /greeting
    CMD ["/bin/sh"]
other-mounts:
  change: { text: [echo text, echo other] }
  dockerfile: |
    FROM bench-busybox AS assets
    RUN echo text > /www/page
    FROM bench-busybox
    RUN --mount=type=bind,from=assets,source=/www,target=/assets \
        --mount=type=tmpfs,target=/scratch --mount=type=secret,id=optional \
        cp /assets/page /scratch/ && cp /scratch/page /page
package-caches:
  change: { files: { settings: other } }
  dockerfile: |
    FROM bench-busybox
    RUN mkdir -p /var/lib/apt/lists /var/cache && touch /var/lib/apt/lists/lock
    WORKDIR /app
    COPY settings .
    COPY --chown=web:web . /opt/new/conf
    RUN --mount=type=cache,target=/var/lib/apt --mount=type=cache,target=/var/cache/apt \
        --mount=type=cache,target=/root/.cache/pip --mount=type=tmpfs,target=/tmp --mount=target=. \
        touch /var/lib/apt/index /tmp/download && cp settings /installed
  files: { settings: text }
folders:
  change: { args: { HOME_DIR: /srv/other } }
  dockerfile: |
    FROM bench-busybox
    ARG HOME_DIR=/srv/app
    WORKDIR $HOME_DIR
    COPY --chown=web:web . .
    COPY --chown=web:web conf /var/conf
    COPY conf/ /tmp/
    VOLUME /var/log/app
    RUN ls > /list
    EXPOSE 8000-8002
    WORKDIR /data
    CMD ["sh"]
  files: { conf/sub/settings: text }
heredocs:
  change: { text: [echo one, echo uno] }
  dockerfile: |
    # syntax=docker/dockerfile:1
    FROM bench-busybox
    RUN <<END
    mkdir /app
    echo one > /app/one
    END
    COPY <<END /app/two
    two
    END
  forDockerd: |
    FROM bench-busybox
    RUN mkdir /app && echo one > /app/one && echo two > /app/two
locked-caches:
  change: { text: [echo second, echo other] }
  dockerfile: |
    FROM bench-busybox
    RUN --mount=type=cache,target=/var/cache/apt,sharing=locked \
        --mount=type=cache,target=/var/lib/apt,sharing=locked echo first > /first
    RUN --mount=type=cache,target=/var/cache/apt,sharing=locked \
        --mount=type=cache,target=/var/lib/apt,sharing=locked echo second > /second
user-cache:
  change: { text: [echo text, echo other] }
  dockerfile: |
    FROM bench-busybox
    RUN chown web /home/web
    USER web
    RUN --mount=type=cache,target=/home/web/.cache/pip,uid=1000 touch ~/.cache/pip/wheel && echo text > ~/done
newer-flags:
  change: { files: { run.sh: other } }
  dockerfile: |
    FROM bench-busybox
    ARG VERSION=v1.2
    ENV RELEASE=${VERSION#v}
    WORKDIR /app
    COPY .npmrc* ./
    COPY --chmod=+x run.sh ./
    COPY --link --exclude=*.md lib /opt/lib
    COPY --parents lib/a.js /parents/
  forDockerd: |
    FROM bench-busybox
    ENV RELEASE=1.2
    WORKDIR /app
    COPY .npmrc* ./
    COPY --chmod=755 run.sh ./
    COPY lib/a.js /opt/lib/
    COPY lib/a.js /parents/lib/
  files: { run.sh: text, lib/a.js: code, lib/notes.md: notes }
