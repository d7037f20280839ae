# A node. `./kv pack --image` builds it: see docs/operate/containers.md.
# REGISTRY is where the .NET images come from, with a slash at the end.
ARG REGISTRY=
# The compilers run on the builder's processor, whichever the image is for. So no stage needs an emulator.
FROM --platform=$BUILDPLATFORM ${REGISTRY}dotnet/sdk:10.0 AS build
WORKDIR /source
COPY . .
# Optional: another version than the release's.
ARG KV_VERSION=
ARG TARGETARCH
ARG RunAnalyzers=false
RUN --mount=type=cache,target=/root/.nuget/packages,sharing=locked \
    dotnet publish Silo/Silo.csproj -c Release -p:UseAppHost=false -p:KvPlatform=linux-$TARGETARCH -o /app
RUN mkdir /data

# Chiseled: no shell, no package manager, and a user that is not root. It has glibc and libgcc, which are all that RocksDB needs.
FROM ${REGISTRY}dotnet/aspnet:10.0-noble-chiseled
WORKDIR /app
COPY --from=build /app .
COPY --from=build --chown=$APP_UID:$APP_UID /data /data

# Nothing but /data is written: diagnostics would make sockets in /tmp. The base image's HTTP_PORTS would be in the way of URLS.
# A PostgreSQL store keeps its index in TMPDIR. Without seeds, a node lists its address in a directory, by default in its home.
ENV DOTNET_EnableDiagnostics=0 \
    ASPNETCORE_HTTP_PORTS= \
    ASPNETCORE_URLS=http://0.0.0.0:8080 \
    TMPDIR=/data \
    Kv__Store__Directory=/data \
    Kv__Clustering__Directory=/data/nodes \
    Kv__AllowSingleNode=true
VOLUME /data
EXPOSE 6379 8080 11111 30000
USER $APP_UID

# A large store may have to rebuild its index first.
HEALTHCHECK --interval=10s --timeout=5s --start-period=2h --retries=3 CMD ["dotnet", "OrleansKv.Silo.dll", "health"]
ENTRYPOINT ["dotnet", "OrleansKv.Silo.dll"]
CMD ["serve"]
