# A front door. `./kv pack --image` builds it: see docs/operate/containers.md.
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
    dotnet publish Client.Api/Client.Api.csproj -c Release -p:UseAppHost=false -p:KvPlatform=linux-$TARGETARCH -o /app

# Chiseled: no shell, no package manager, and a user that is not root.
FROM ${REGISTRY}dotnet/aspnet:10.0-noble-chiseled
WORKDIR /app
COPY --from=build /app .

# Nothing is written: diagnostics would make sockets in /tmp. The base image's HTTP_PORTS would be in the way of URLS.
ENV DOTNET_EnableDiagnostics=0 \
    ASPNETCORE_HTTP_PORTS= \
    ASPNETCORE_URLS=http://0.0.0.0:8080
EXPOSE 8080
USER $APP_UID

HEALTHCHECK --interval=10s --timeout=5s --start-period=30s --retries=3 CMD ["dotnet", "OrleansKv.Client.Api.dll", "health"]
ENTRYPOINT ["dotnet", "OrleansKv.Client.Api.dll"]
